/** Starts the console. */
document.body.append('kv console');

@echo off
rem Runs the built etcd on the workspace's own Node, from any working directory.
if not exist "%~dp0..\.toolchain\node_modules\node\bin\node.exe" goto unbuilt
if not exist "%~dp0..\apps\etcd\dist\main.js" goto unbuilt
"%~dp0..\.toolchain\node_modules\node\bin\node.exe" "%~dp0..\apps\etcd\dist\main.js" %*
exit /b %errorlevel%
:unbuilt
>&2 echo etcd: not built yet. Run 'npm run build' in "%~dp0.." first.
exit /b 1

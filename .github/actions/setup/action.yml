name: Set up
description: Installs Node 26, with which the workspace installs its own toolchain, and builds the workspace.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - run: npm run build
      shell: bash

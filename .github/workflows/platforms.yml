name: Platforms
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  run:
    name: ${{ matrix.command }} on ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
        command: [npm test, npm test tests/platforms/smoke]
    # The steps use each system's own shell, which is PowerShell on Windows.
    defaults:
      run:
        working-directory: my clöne
    steps:
      - uses: actions/checkout@v4
        with:
          path: my clöne
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm run build
      - run: bin/kvctl version
      - run: ${{ matrix.command }}

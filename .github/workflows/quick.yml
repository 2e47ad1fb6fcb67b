name: Quick
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  run:
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        command: [npm test, npm run check]
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      # The check of the image is skipped without a user namespace, which Ubuntu forbids by default.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: ${{ matrix.command }}

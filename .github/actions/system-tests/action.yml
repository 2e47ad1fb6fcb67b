name: Run system tests
description: Builds etcd, installs the other programs that the tests use, and runs a test command as root.
inputs:
  command:
    description: The test command.
    required: true
  programs:
    description: The argument of .ci/prepare. With `release`, it also installs the programs of the release tests.
    default: ''
runs:
  using: composite
  steps:
    - uses: ./.github/actions/setup
    - uses: actions/setup-go@v5
      with:
        go-version: '1.27'
        cache: false
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: ~/ref
        key: etcd-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('.ci/build-etcd', '.ci/prepare') }}
    # .ci/prepare goes on without etcd. This step fails instead, so that the comparisons cannot be skipped unnoticed.
    - run: .ci/build-etcd
      shell: bash
    # Root may create namespaces and mount small disks. Ubuntu ships Chromium only as a snap, so the tests use the runner's Chrome.
    - run: |
        sudo apt-get update -qq
        sudo git config --system --add safe.directory '*'
        sudo env PATH="$PATH" HOME="$HOME" CI=true CHROMIUM="$(command -v google-chrome)" bash -ec "source .ci/env; .ci/prepare $PROGRAMS; $COMMAND"
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        PROGRAMS: ${{ inputs.programs }}

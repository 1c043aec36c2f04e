name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  quick-suite:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init  # reaps the processes that tests kill
    timeout-minutes: 90
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 500M
      # By default ccache knows a compiler by its file's time, but each run installs the compiler anew.
      CCACHE_COMPILERCHECK: '%compiler% --version'
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      # Debian's GCC and CMake are too old, so ./dev installs newer ones with micromamba.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # A cache cannot be overwritten, so each commit saves its own, and starts from the newest one.
      - uses: actions/cache@v6
        with:
          path: /var/cache/ccache
          key: ccache-debian-12-${{ github.sha }}
          restore-keys: ccache-debian-12-
      - run: ./dev test

#!/bin/bash
# make.sh DIR: makes the reference pages of both APIs, DIR/cpp and DIR/c.
set -euo pipefail
command -v doxygen >/dev/null || { echo "doxygen is not on PATH: install the Debian package doxygen" >&2; exit 1; }
mkdir -p "$1"
CONCLAVE_DOXYGEN_DIR=$(realpath "$1")
export CONCLAVE_DOXYGEN_DIR CONCLAVE_DOXYGEN_SEARCH=${CONCLAVE_DOXYGEN_SEARCH:-NO}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
rm -rf "$CONCLAVE_DOXYGEN_DIR/cpp" "$CONCLAVE_DOXYGEN_DIR/c"
doxygen docs/doxygen/Doxyfile
doxygen docs/doxygen/Doxyfile.c

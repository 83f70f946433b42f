name: Release
on:
  push:
    tags: ["v*"]
  # By hand, it runs the tests, and builds and tries the packages. It publishes nothing.
  workflow_dispatch:
permissions:
  contents: read
jobs:
  manifest:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - name: Check that Cargo.toml names this repository, and the tag's version
        run: |
          need() {
            grep -Fxq "$1" Cargo.toml && return
            echo "::error file=Cargo.toml::Cargo.toml lacks the line $1 under [package]. $2"
            exit 1
          }
          need "repository = \"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY\"" "Add it, because cargo binstall finds the tarballs through it."
          if [ "$GITHUB_EVENT_NAME" = push ]; then
            need "version = \"${GITHUB_REF_NAME#v}\"" "Correct the version or the tag."
          fi

  tests:
    needs: manifest
    uses: ./.github/workflows/ci.yml

  packages:
    needs: manifest
    strategy:
      fail-fast: false
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm, macos-latest]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - name: Build and try on Debian 12, so that the program also runs on older systems
        if: runner.os == 'Linux'
        run: |
          docker run --rm --volume "$PWD:/pgwake" --workdir /pgwake rust:1-bookworm sh -ec '
            git config --global --add safe.directory /pgwake
            ./setup --ci
            .ci/package
            .ci/try-packages'
      - name: Build and try on macOS
        if: runner.os == 'macOS'
        run: |
          rustup update stable
          ./setup
          brew install coreutils findutils gnu-tar
          for tools in coreutils findutils gnu-tar; do
            PATH=$(brew --prefix "$tools")/libexec/gnubin:$PATH
          done
          # The usual folder is too long for the path of a socket.
          export TMPDIR=/tmp
          .ci/package
          .ci/try-packages
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.machine }}
          path: target/package/pgwake*
          if-no-files-found: error

  release:
    # A platform that has failed is left out.
    if: ${{ !cancelled() && github.event_name == 'push' && needs.tests.result == 'success' }}
    needs: [tests, packages]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          path: target/package
      - name: Attach the files and their checksums to a draft, and publish it, which may make it immutable
        run: |
          if [ "$(gh release view "$GITHUB_REF_NAME" --json isImmutable --jq .isImmutable)" = true ]; then
            echo "::notice::The release is immutable, so only its files go to the registries."
            exit 0
          fi
          mkdir files
          # Each machine has made the package pgwake for npm, so one of them is enough. Without any package, this step fails.
          find target/package -type f -exec cp {} files \;
          if assets=$(gh release view "$GITHUB_REF_NAME" --json assets --jq '.assets | length'); then
            # A program that people may have downloaded stays as it is.
            [ "$assets" = 0 ] || gh release download "$GITHUB_REF_NAME" --dir files --clobber
          else
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file CHANGELOG.md
          fi
          packaging/npm/name-systems files
          (cd files && sha256sum -- pgwake* >SHA256SUMS)
          gh release upload "$GITHUB_REF_NAME" --clobber files/*
          gh release edit "$GITHUB_REF_NAME" --draft=false

  publish:
    if: ${{ !cancelled() && needs.release.result == 'success' }}
    needs: release
    strategy:
      fail-fast: false
      matrix:
        registry: [wheels, npm, crate]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      id-token: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      - if: matrix.registry == 'wheels'
        run: gh release download "$GITHUB_REF_NAME" --pattern '*.whl' --dir dist
      - if: matrix.registry == 'wheels'
        uses: pypa/gh-action-pypi-publish@dc37677b2e1c63e2034f94d8a5b11f265b73ba33 # v1.14.2
        with:
          skip-existing: true
      - if: matrix.registry == 'npm'
        uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          # Its npm can publish as a trusted publisher, without a token.
          node-version: 26
      - name: Publish the programs for npm before the package that depends on them
        if: matrix.registry == 'npm'
        run: |
          gh release download "$GITHUB_REF_NAME" --pattern '*.tgz' --dir dist
          shopt -s nullglob
          for package in dist/pgwake-{linux,darwin}-*.tgz "dist/pgwake-${GITHUB_REF_NAME#v}.tgz"; do
            name=$(tar -xzOf "$package" package/package.json | jq -r '.name + "@" + .version')
            [ -n "$(npm view "$name" version 2>/dev/null)" ] || npm publish "./$package"
          done
      - if: matrix.registry == 'crate'
        run: |
          rustup update stable
          cargo info --registry crates-io "pgwake@${GITHUB_REF_NAME#v}" || cargo publish --locked
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}

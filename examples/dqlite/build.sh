#!/bin/sh
# Builds the node from Debian's packages: golang-github-canonical-go-dqlite-dev, libdqlite-dev, libraft-dev,
# libsqlite3-dev and libuv1-dev.
GO111MODULE=off GOPATH=/usr/share/gocode CGO_LDFLAGS_ALLOW='-Wl,-z,now' go build -tags libsqlite3 -o bin/node main.go

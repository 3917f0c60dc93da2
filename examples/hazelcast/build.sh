#!/bin/sh
# Fetches both versions of Hazelcast with Maven, and compiles a server for each.
set -eu
for version in 3.8.3 5.3.8; do
    major=${version%%.*}
    mvn --quiet --batch-mode dependency:copy "-Dartifact=com.hazelcast:hazelcast:$version" "-DoutputDirectory=bin/$major"
    javac -cp "bin/$major/*" -d "bin/$major" Server.java "Version$major.java"
done

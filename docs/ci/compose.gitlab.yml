# Tests the cluster of a Compose file under faults, on a GitLab runner with a shell executor, Docker and sudo.
consistency:
  script:
    # Outside the checkout, whose rust-toolchain.toml may name a compiler that is too old.
    - (cd "$(mktemp -d)" && cargo install --locked --git "$CI_SERVER_URL/YOUR-GROUP/quorate.git" --branch main quorate)
    - docker compose -f workloads/existing/compose.yaml up --detach
    - sudo "$(command -v quorate)" run workloads/existing/redis.toml --seed "$CI_PIPELINE_ID" --store runs
  after_script:
    - sudo "$(command -v quorate)" report runs/* --junit consistency.xml
    # The next job could not remove files of root from the checkout.
    - sudo chown --recursive "$(id -u):$(id -g)" runs consistency.xml
    - docker compose -f workloads/existing/compose.yaml down
  artifacts:
    when: always
    paths: [runs]
    reports:
      junit: consistency.xml

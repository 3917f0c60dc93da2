# A night on Kubernetes 1.33 or later. Each is an Indexed Job, whose last index merges the shards of the others into
# /data/archive and fails unless the night is green. A replacement pod continues its shard.
# README.md beside this file says how to get the image and create the ConfigMap.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 10Gi }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: quorate
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: 9 # SHARDS + 1
      parallelism: 4
      backoffLimitPerIndex: 3
      podFailurePolicy:
        rules:
          - action: Ignore
            onPodConditions: [{ type: DisruptionTarget, status: "True" }]
          # Another attempt would have the same result.
          - action: FailIndex
            onExitCodes: { operator: In, values: [1, 2, 254] }
      template:
        spec:
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            fsGroup: 1000
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: quorate
              image: YOUR-REGISTRY/quorate:0.5.0
              workingDir: /config
              env:
                - { name: SHARDS, value: "8" }
                # Workloads, and options of `quorate torture`.
                - { name: TORTURE, value: quorate.toml --time-limit 30m --jobs 2 }
                # Options of `quorate compare`, to run that instead. `parallelism` must then be at least SHARDS.
                - { name: COMPARE, value: "" }
                - { name: KNOWN, value: known-findings.toml }
                - { name: MAX_SIZE, value: 500MB }
                # How long the merge waits for shards, in seconds. Pods start in the order of their indexes.
                - { name: PATIENCE, value: "7200" }
                - { name: DATA, value: /data }
                - { name: HOME, value: /tmp }
                # The same in all pods of a night, and different each night.
                - name: JOB_UID
                  valueFrom:
                    fieldRef: { fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']" }
              command: [bash, -c]
              args:
                - |
                  set -u
                  shopt -s nullglob
                  night=$DATA/nights/$JOB_UID shard=$((JOB_COMPLETION_INDEX + 1))
                  mkdir -p "$night"
                  # The first process of a container gets the signal, and ignores it by default.
                  trap 'jobs -p | xargs -r kill; wait; exit 143' TERM

                  # shellcheck disable=SC2206
                  if [ -n "$COMPARE" ]; then
                    run=(compare $COMPARE) merge=(--html "$night/comparison.html")
                  else
                    run=(torture $TORTURE --seed "0x${JOB_UID: -12}" --archive "$DATA/archive" --known "$KNOWN")
                    merge=(--archive "$DATA/archive" --known "$KNOWN" --max-size "$MAX_SIZE")
                  fi

                  if [ "$shard" -le "$SHARDS" ]; then
                    quorate "${run[@]}" --shard "$shard/$SHARDS" --store "$night/part-$shard" &
                    wait $!
                    status=$?
                    case $status in 0 | 1 | 2 | 254) touch "$night/ended-$shard" ;; esac
                    # Findings (1) and inconclusive runs (2) are for the merge to judge.
                    exit $((status <= 2 ? 0 : status))
                  fi

                  until ended=("$night"/ended-*); ((${#ended[@]} == SHARDS || SECONDS >= PATIENCE)); do sleep 1; done
                  quorate merge "$night"/part-* "${merge[@]}" --junit "$night/junit.xml" --markdown "$night/summary.md"
                  status=$?
                  # Only those of earlier nights, since this pod may yet be replaced.
                  find "$DATA/nights" -mindepth 1 -maxdepth 1 -mtime +2 -exec rm -r {} +
                  exit "$status"
              resources:
                requests: { cpu: "2", memory: 512Mi }
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: config, mountPath: /config }
                - { name: data, mountPath: /data }
          volumes:
            - name: config
              configMap: { name: quorate }
            - name: data
              persistentVolumeClaim: { claimName: quorate }

# Model workers for the cluster of shoal.yaml, of which KEDA runs as many as the requests need:
#
#   kubectl apply -f packaging/k3s/workers.yaml
#
# It needs KEDA, and a Prometheus with the job of prometheus.yaml. Put its address below, and the
# cluster's namespace into the query. docs/scale-to-zero.md tells how to run all models here.
apiVersion: v1
kind: Service
metadata:
  name: shoal-workers
  labels: &labels
    app.kubernetes.io/name: shoal-worker
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - name: nng
      port: 6334
---
# A StatefulSet gives each pod a name that the certificate covers. KEDA sets the number of replicas.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shoal-worker
  labels: &labels
    app.kubernetes.io/name: shoal-worker
spec:
  serviceName: shoal-workers
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 6333
        runAsGroup: 6333
        fsGroup: 6333
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: shoald
          image: shoal:latest
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: SHOALD_ROLES
              value: generator
            - name: SHOALD_NAME
              value: $(POD_NAME)
            - name: SHOALD_ADVERTISE
              value: tcp://$(POD_NAME).shoal-workers:6334
            - name: SHOALD_JOIN
              value: tcp://shoal-0.shoal-nodes:6334,tcp://shoal-1.shoal-nodes:6334,tcp://shoal-2.shoal-nodes:6334
            - name: SHOALD_TLS_CERT
              value: /tls/tls.crt
            - name: SHOALD_TLS_KEY
              value: /tls/tls.key
            - name: SHOALD_TLS_CA
              value: /tls/tls.crt
            - name: SHOALD_API_KEY
              valueFrom:
                secretKeyRef:
                  name: shoal
                  key: api-key
          ports:
            - name: nng
              containerPort: 6334
          resources:
            requests:
              cpu: "1"
              memory: 2Gi
            # Shoal sizes its threads and models by these, or else by the machine.
            limits:
              cpu: "4"
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: models
              mountPath: /var/lib/shoal
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: models
          emptyDir: {}
        - name: tls
          secret:
            secretName: shoal-tls
            defaultMode: 0440
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: shoal-worker
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: shoal-worker
  minReplicaCount: 0
  maxReplicaCount: 8
  pollingInterval: 5
  cooldownPeriod: 300
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: >-
          sum(shoal_scheduler_requests_waiting{namespace="default"})
          + sum(shoal_scheduler_requests_running{namespace="default"})
        # An empty result means that no pod is scraped. KEDA would take it for 0 without an error.
        ignoreNullValues: "false"
        # Requests for each worker.
        threshold: "4"

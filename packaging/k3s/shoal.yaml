# A cluster of three for K3s, or any Kubernetes with a default storage class:
#
#   docker save shoal | sudo k3s ctr images import -
#   openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=shoal \
#       -addext 'subjectAltName=DNS:*.shoal-nodes,DNS:*.shoal-workers,DNS:localhost' -keyout tls.key -out tls.crt
#   kubectl create secret tls shoal-tls --cert=tls.crt --key=tls.key
#   kubectl create secret generic shoal --from-literal=api-key=SECRET
#   kubectl apply -f packaging/k3s/shoal.yaml
#
# Pod shoal-0 begins the cluster once the first three pods answer and none has been in one. A pod
# that moves keeps its name and its data; one that loses its volume is refilled, shoal-0 too. The
# pods talk by TLS, and let in only who has their certificate and the key.
apiVersion: v1
kind: Service
metadata:
  name: shoal
  labels: &labels
    app.kubernetes.io/name: shoal
spec:
  selector: *labels
  ports:
    - name: http
      port: 6333
    - name: nng
      port: 6334
---
# The names by which the pods find each other, before they are ready, too.
apiVersion: v1
kind: Service
metadata:
  name: shoal-nodes
  labels: &labels
    app.kubernetes.io/name: shoal
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - name: nng
      port: 6334
---
# A drain takes one pod at a time, so that the others keep their majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shoal
  labels: &labels
    app.kubernetes.io/name: shoal
spec:
  maxUnavailable: 1
  selector:
    matchLabels: *labels
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shoal
  labels: &labels
    app.kubernetes.io/name: shoal
spec:
  serviceName: shoal-nodes
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      terminationGracePeriodSeconds: 30
      # The pods prefer machines of their own. It is not required, so that one machine can run all.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *labels
      securityContext:
        runAsNonRoot: true
        runAsUser: 6333
        runAsGroup: 6333
        fsGroup: 6333
        fsGroupChangePolicy: OnRootMismatch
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
            - name: SHOALD_NAME
              value: $(POD_NAME)
            - name: SHOALD_ADVERTISE
              value: tcp://$(POD_NAME).shoal-nodes:6334
            - name: SHOALD_JOIN
              value: tcp://shoal-0.shoal-nodes:6334,tcp://shoal-1.shoal-nodes:6334,tcp://shoal-2.shoal-nodes:6334
            - name: SHOALD_HTTP
              value: http://0.0.0.0:6333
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
            # For `kubectl exec shoal-0 -- shoal status`.
            - name: SHOALC_KEY
              valueFrom:
                secretKeyRef:
                  name: shoal
                  key: api-key
            - name: SHOALC_URL
              value: shoal://localhost:6334?ca=/tls/tls.crt&cert=/tls/tls.crt&key=/tls/tls.key
            # Requests are served for so long after the pod was taken from its services.
            - name: SHOALD_DRAIN
              value: 5s
          ports:
            - name: http
              containerPort: 6333
            - name: nng
              containerPort: 6334
          # A pod that is refilled, or waits for a majority, is not ready, and must not be restarted.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 2Gi
            # Shoal sizes its threads, index builds and models by these, or else by the machine.
            limits:
              cpu: "2"
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/shoal
            - name: tls
              mountPath: /tls
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tls
          secret:
            secretName: shoal-tls
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 20Gi

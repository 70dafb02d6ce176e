{{- $name := .Release.Name }}
{{- $domain := printf "%s.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain }}
{{- if or (lt (int .Values.founders) 1) (lt (int .Values.replicas) (int .Values.founders)) }}
{{- fail "founders must be at least 1 and at most replicas: for a single node, set both to 1" }}
{{- end }}
{{- $founders := list }}
{{- range until (int .Values.founders) }}{{ $founders = append $founders (printf "%s-%d" $name .) }}{{ end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if ne (index .metadata.annotations "dwcp/founders") (join "," $founders) }}
{{- fail "founders cannot change in a group that exists: change replicas, and use `dwcp cluster add` or `remove`" }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  annotations: { dwcp/founders: {{ join "," $founders | quote }} }
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # No pod is ready before a majority runs, so they cannot start one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "dwcp.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "dwcp.labels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      # A node moves its workloads away for up to 60 s, and then writes its last checkpoints.
      terminationGracePeriodSeconds: 90
      securityContext: { fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch }
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "dwcp.labels" . | nindent 20 }}
      containers:
        - name: node
          image: {{ include "dwcp.image" . }}
          args:
            - kube
            - node
            - --secret={{ .Release.Namespace }}/{{ $name }}-join
            - --cluster={{ $name }}
            - --node-id=$(POD_NAME)
            - --identity=/data/dwcp-identity
            - --listen=[$(POD_IP)]:7400
            - --advertise=$(POD_NAME).{{ $domain }}:7400
            - --group={{ join "," $founders }}
            {{- range $founders }}
            - --peer={{ . }}={{ . }}.{{ $domain }}:7400
            {{- end }}
            {{- if .Values.postQuantum }}
            - --post-quantum=require
            {{- end }}
            {{- if .Values.api.tlsSecret }}
            - --api=[$(POD_IP)]:7480
            - --https-cert=/tls/tls.crt
            - --https-key=/tls/tls.key
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          ports:
            - { name: dwcp, containerPort: 7400 }
            - { name: gossip, containerPort: 7400, protocol: UDP }
          readinessProbe:
            exec: { command: [dwcp, cluster, status] }
            timeoutSeconds: 10
          resources: {{ toJson .Values.resources }}
          {{- include "dwcp.restricted" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.api.tlsSecret }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- with .Values.api.tlsSecret }}
        - { name: tls, secret: { secretName: {{ quote . }} } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [{{ .Values.storage.accessMode }}]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ quote .Values.storage.size }} } }
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }} }
spec:
  clusterIP: None
  # The pods must find each other in order to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "dwcp.labels" . | nindent 4 }}
  ports: [{ name: dwcp, port: 7400 }]
{{- if .Values.api.tlsSecret }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}-api }
spec:
  selector: {{- include "dwcp.labels" . | nindent 4 }}
  ports: [{ name: https, port: 7480 }]
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "dwcp.labels" . | nindent 6 }}
---
# The pods pass join tokens through this. Whoever may write it can admit a node.
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}-join }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $name }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $name }} }
rules:
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-join], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $name }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }} }]

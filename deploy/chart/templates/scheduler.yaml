{{- if .Values.scheduler.enabled }}
{{- $name := printf "%s-scheduler" .Release.Name }}
{{- $version := regexFind "^v[0-9.]+" .Capabilities.KubeVersion.Version }}
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }} }
data:
  config.yaml: |
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    leaderElection: { leaderElect: false }
    # Above 100 nodes the extender would otherwise see only some of them.
    percentageOfNodesToScore: 100
    profiles: [{ schedulerName: {{ .Release.Name }} }]
    extenders:
      - urlPrefix: http://127.0.0.1:7490
        prioritizeVerb: prioritize
        weight: {{ .Values.scheduler.weight }}
        ignorable: true
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ $name }} }
spec:
  # Without an election, two schedulers must not run at once.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: dwcp-scheduler, app.kubernetes.io/instance: {{ quote .Release.Name }} }
  template:
    metadata:
      labels: { app.kubernetes.io/name: dwcp-scheduler, app.kubernetes.io/instance: {{ quote .Release.Name }} }
      # The scheduler reads its configuration only at its start.
      annotations: { dwcp/weight: {{ quote .Values.scheduler.weight }} }
    spec:
      serviceAccountName: {{ $name }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
        - name: scheduler
          image: {{ .Values.scheduler.image | default (printf "registry.k8s.io/kube-scheduler:%s" $version) | quote }}
          command: [kube-scheduler, --config=/config/config.yaml, --secure-port=0]
          volumeMounts: [{ name: config, mountPath: /config }]
          {{- include "dwcp.restricted" . | nindent 10 }}
        - name: extender
          image: {{ include "dwcp.image" . }}
          args: [kube, extender{{ with .Values.scheduler.objectives }}, --objectives, {{ quote . }}{{ end }}]
          {{- include "dwcp.restricted" . | nindent 10 }}
      volumes: [{ name: config, configMap: { name: {{ $name }} } }]
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $name }} }
{{- range list "kube-scheduler" "volume-scheduler" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: {{ $.Release.Namespace }}-{{ $.Release.Name }}-{{ . }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:{{ . }}" }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }} }]
{{- end }}
{{- end }}

{{- define "dwcp.labels" -}}
app.kubernetes.io/name: dwcp
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "dwcp.image" -}}
{{ .Values.image | default (printf "dwcp:%s" .Chart.AppVersion) | quote }}
{{- end }}

{{/* What the "restricted" profile of Pod Security asks of a container. */}}
{{- define "dwcp.restricted" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
  seccompProfile: { type: RuntimeDefault }
{{- end }}

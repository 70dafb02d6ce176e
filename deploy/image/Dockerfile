# `npm run image` puts the command with its dependencies into dist/, and builds this.
# The base must have Node 26 or later on the PATH, /usr/bin/env, and the C library of the machine that builds.
ARG BASE=node:24-bookworm-slim
FROM ${BASE}
COPY dist /opt/dwcp
# The state and the identity lie where the commands look by default, so `kubectl exec` needs no flags.
ENV PATH=/opt/dwcp/bin:/usr/local/bin:/usr/bin:/bin XDG_STATE_HOME=/data
USER 1000:1000
WORKDIR /data
EXPOSE 7400/tcp 7400/udp
ENTRYPOINT ["dwcp"]

# Build it in the root of the repository: docker build -f deploy/Dockerfile -t caspaxos-silo:0.9 .
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
WORKDIR /source
COPY . .

# ReadyToRun compiles ahead of time, so silos start sooner and short commands end sooner.
RUN dotnet publish silo -c Release -o /app/silo -p:PublishReadyToRun=true \
    && dotnet publish client -c Release -o /app/client -p:PublishReadyToRun=true

FROM mcr.microsoft.com/dotnet/aspnet:11.0
COPY --from=build /app /app
RUN apt-get update && apt-get install -y --no-install-recommends tini && rm -rf /var/lib/apt/lists/* \
    && ln -s /app/silo/caspaxos-silo /usr/local/bin/caspaxos-silo \
    && ln -s /app/client/caspaxos-cli /usr/local/bin/caspaxos \
    && install -d -o 1654 -g 1654 /var/lib/caspaxos

# The user "app" of the base image. Kubernetes needs the number to verify that it is not root.
USER 1654

# A store refuses the writable layer of a container, because that layer does not last.
VOLUME /var/lib/caspaxos

# Nodes, HTTP, silos, Orleans clients. The silo takes its HTTP address from Silo__HttpUrl.
EXPOSE 7070 8080 11111 30000
ENV ASPNETCORE_HTTP_PORTS=

# The image has no HTTP client, so bash sends the request.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["bash", "-c", \
    "exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'HEAD /health/ready HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.1 200' <&3"]

# An evicted silo aborts its process, which process 1 may survive. So tini is that process. With -s, it also works
# below the init process of a pod.
ENTRYPOINT ["tini", "-s", "--", "caspaxos-silo"]
CMD ["run"]

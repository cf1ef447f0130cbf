# Envoy in front of Danube brokers, with the same components as the danube-envoy chart. The brokers have the proxy as
# their --connect-url, and clients select a broker with the x-danube-broker-url header.
#
# The tests replace the placeholders in angle brackets. Do not use this configuration on an untrusted network: any
# client of the proxy can reach every host that the proxy can reach.
static_resources:
  listeners:
    - name: clients
      address: { socket_address: { address: 127.0.0.1, port_value: <PORT> } }
      # Fail if the port is in use, instead of sharing it with another process.
      enable_reuse_port: false
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: danube
                codec_type: AUTO
                http_filters:
                  # Clients send the broker's URL, but the next filter expects host:port.
                  - name: envoy.filters.http.lua
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
                      default_source_code:
                        inline_string: |
                          function envoy_on_request(request)
                            local headers = request:headers()
                            local broker = headers:get("x-danube-broker-url")
                            if broker then
                              headers:replace("x-danube-broker-url", (broker:gsub("^%a+://", ""):gsub("/.*$", "")))
                            end
                          end
                  - name: envoy.filters.http.dynamic_forward_proxy
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.dynamic_forward_proxy.v3.FilterConfig
                      dns_cache_config: &addresses { name: brokers, dns_lookup_family: V4_ONLY, dns_refresh_rate: 5s }
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: brokers
                      domains: ["*"]
                      # Timeouts are disabled: unary calls have their own deadlines, and streams are long-lived.
                      routes:
                        - match: { prefix: /, headers: [{ name: x-danube-broker-url, present_match: true }] }
                          route: { cluster: named_broker, timeout: 0s }
                          typed_per_filter_config:
                            envoy.filters.http.dynamic_forward_proxy:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.dynamic_forward_proxy.v3.PerRouteConfig
                              host_rewrite_header: x-danube-broker-url
                        - match: { prefix: / }
                          route: { cluster: any_broker, timeout: 0s }
  clusters:
    - name: named_broker
      lb_policy: CLUSTER_PROVIDED
      cluster_type:
        name: envoy.clusters.dynamic_forward_proxy
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.clusters.dynamic_forward_proxy.v3.ClusterConfig
          allow_insecure_cluster_options: true
          dns_cache_config: *addresses
      typed_extension_protocol_options: &grpc
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: { http2_protocol_options: {} }
    # Lookups and schema registry calls do not specify a broker, because any broker can serve them.
    - name: any_broker
      type: STATIC
      lb_policy: ROUND_ROBIN
      load_assignment:
        cluster_name: any_broker
        endpoints:
          - lb_endpoints: [<BROKERS>]
      typed_extension_protocol_options: *grpc

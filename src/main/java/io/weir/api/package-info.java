/**
 * The Java API: small interfaces, most of them reached through {@link io.weir.api.Operations}. A program starts a load
 * balancer with {@code io.weir.LoadBalancer}. The admin API uses the same interfaces, and {@code io.weir.node}
 * implements them.
 */
package io.weir.api;

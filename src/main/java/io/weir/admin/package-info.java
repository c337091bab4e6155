/**
 * The admin API: HTTP and JSON over the Java API, on one port. This package has its ports and its refusals. The API
 * reaches the node only through {@link io.weir.admin.ManagedNode}, and the rules of the configuration file through
 * {@link io.weir.admin.ConfigCodec}. Each package below uses only those before it:
 *
 * <ul>
 *   <li>{@code views}: the node's state as JSON
 *   <li>{@code routes}: the operations
 *   <li>{@code openapi}: the document that describes them
 *   <li>{@code server}: the listener, keys, limits and the dashboard
 * </ul>
 */
package io.weir.admin;

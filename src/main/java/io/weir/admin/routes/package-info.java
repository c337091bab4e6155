/**
 * The HTTP routes of the admin API, with one class per topic. The server and the OpenAPI document are both built from
 * these route declarations. This package does not handle API keys or the listening socket.
 */
package io.weir.admin.routes;

/**
 * The operations of the admin API, with one class per topic. A route declares its method, path, parameters and bodies
 * once, for both the server and the OpenAPI document. API keys and the listener are handled elsewhere.
 */
package io.weir.admin.routes;

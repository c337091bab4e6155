/**
 * The operations of the admin API, a class for each subject. A route declares its method, path, parameters and bodies
 * once, for both the server and the OpenAPI document. Knows no keys and no listener.
 */
package io.weir.admin.routes;

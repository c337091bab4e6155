/**
 * Makes the OpenAPI document from the declarations of the routes and from the records of the views.
 */
package io.weir.admin.openapi;

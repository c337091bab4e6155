/** The records that the admin API sends, and how they are written as JSON. Does not depend on the routes. */
package io.weir.admin.views;

package io.weir.admin.routes;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/** The responses that are not the JSON form of a resource. */
public interface RouteResponse {

    /** A streamed response body. The body ends when {@link #write} returns. */
    interface Stream extends RouteResponse {
        void write(HttpServletResponse response) throws IOException, InterruptedException;
    }

    /** The response of an operation that has no resource to return. */
    record Done(boolean success, String message) implements RouteResponse {}
}

package io.weir.admin.routes;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/** A special response of the admin API: either a stream, or a short confirmation message. */
public interface RouteResponse {

    interface Stream extends RouteResponse {
        void write(HttpServletResponse response) throws IOException, InterruptedException;
    }

    record Done(boolean success, String message) implements RouteResponse {}
}

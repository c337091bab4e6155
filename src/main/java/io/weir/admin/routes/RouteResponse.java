package io.weir.admin.routes;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/** The responses that are not the JSON form of a resource. */
public interface RouteResponse {

    interface Stream extends RouteResponse {
        void write(HttpServletResponse response) throws IOException, InterruptedException;
    }

    record Done(boolean success, String message) implements RouteResponse {}
}

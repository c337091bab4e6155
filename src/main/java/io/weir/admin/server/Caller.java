package io.weir.admin.server;

import io.javalin.http.Context;
import io.weir.model.IpAddress;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.function.Function;
import org.eclipse.jetty.ee10.servlet.ServletContextRequest;

/** The sender of a request. The address comes from the socket, because anyone can forge X-Forwarded-For. */
record Caller(IpAddress address, Function<String, Optional<String>> headers) {

    static Caller of(Context context) {
        InetSocketAddress peer = (InetSocketAddress) ServletContextRequest.getServletContextRequest(context.req())
                .getConnectionMetaData()
                .getConnection()
                .getEndPoint()
                .getRemoteSocketAddress();
        return new Caller(IpAddress.of(peer.getAddress()), name -> Optional.ofNullable(context.header(name)));
    }

    Optional<String> header(String name) {
        return headers.apply(name);
    }

    Optional<String> key() {
        return header("X-API-Key")
                .or(() -> header("Authorization")
                        .filter(value -> value.regionMatches(true, 0, "Bearer ", 0, 7))
                        .map(value -> value.substring(7).strip()));
    }
}

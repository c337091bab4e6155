package io.weir.model;

import java.util.List;

/** A complete, validated configuration: the state that the operator wants the node to be in. */
public record Desired(List<Proxy> proxies, Settings settings) {

    public Desired {
        proxies = List.copyOf(proxies);
    }
}

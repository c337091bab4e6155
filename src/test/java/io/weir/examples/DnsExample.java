package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.probe.NameStatus;

/** Lists and refreshes the addresses of targets that have host names. */
public final class DnsExample {

    private DnsExample() {}

    public static void print(LoadBalancer lb) {
        for (NameStatus name : lb.dns().list()) {
            System.out.println(name.host() + " is " + name.addresses() + ", "
                    + name.lastError().orElse("last looked up without an error"));
        }
    }

    /** Resolves a host name now. If the lookup fails, the name keeps its previous addresses. */
    public static NameStatus refresh(LoadBalancer lb, String host) {
        return lb.dns().resolveNow(host).toCompletableFuture().join();
    }
}

package io.weir.probe;

import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

public interface NameResolver {

    /** Looks up both address families. The future never fails, and completes within seconds. */
    CompletableFuture<Answer> resolve(String host);

    /** Looks up SRV records. The future never fails, and completes within seconds. */
    default CompletableFuture<ServiceAnswer> services(String name) {
        return CompletableFuture.completedFuture(new ServiceAnswer.Failed("this resolver has no SRV records"));
    }

    /**
     * Returns a value that changes whenever /etc/hosts changes. The caller polls this value, and after a change
     * resolves its names without waiting for their refresh interval. Never blocks for long.
     */
    default Object localVersion() {
        return "";
    }

    /** {@code isWhole} is true if the answer is known to be complete. A DNS server may return only some addresses. */
    record Answer(Result v4, Result v6, boolean isWhole) {

        public Answer(Result v4, Result v6) {
            this(v4, v6, false);
        }

        /** The addresses of both families that cannot be used as targets, each with the reason. */
        List<String> refused() {
            return Stream.of(v4, v6)
                    .flatMap(result -> switch (result) {
                        case Result.Found found -> found.refused().stream();
                        case Result.Nothing nothing -> nothing.refused().stream();
                        case Result.Failed _ -> Stream.of();
                    })
                    .toList();
        }

        public List<IpAddress> addresses() {
            return Stream.of(v4, v6)
                    .flatMap(result -> result instanceof Result.Found found ? found.addresses().stream() : Stream.of())
                    .toList();
        }
    }

    /** Splits addresses into usable and refused ones. {@code error} is the error text if none is usable. */
    static Result of(List<IpAddress> addresses, String error) {
        List<IpAddress> usable = new ArrayList<>();
        List<String> refused = new ArrayList<>();
        for (IpAddress address : new TreeSet<>(addresses)) {
            if (address.isLinkLocal()) {
                refused.add(address + ": a link-local address needs an interface, which DNS cannot provide:"
                        + " write the target as :ip \"" + address + "%INTERFACE\"");
            } else if (address.isUnspecified() || address.isMulticast()) {
                refused.add(address + ": this is not a host address");
            } else {
                usable.add(address);
            }
        }
        return usable.isEmpty() ? new Result.Nothing(error, refused) : new Result.Found(usable, refused);
    }

    sealed interface Result {

        /** A result with at least one usable address. {@code refused} lists unusable addresses, with reasons. */
        record Found(List<IpAddress> addresses, List<String> refused) implements Result {
            public Found {
                addresses = List.copyOf(addresses);
                refused = List.copyOf(refused);
            }
        }

        sealed interface Unresolved extends Result {
            String why();
        }

        /** An authoritative answer that the name does not exist, or has no usable address of this family. */
        record Nothing(String why, List<String> refused) implements Unresolved {
            public Nothing {
                refused = List.copyOf(refused);
            }

            public Nothing(String why) {
                this(why, List.of());
            }
        }

        /** No DNS server gave an answer. */
        record Failed(String why) implements Unresolved {}
    }
}

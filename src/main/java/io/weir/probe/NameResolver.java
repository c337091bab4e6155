package io.weir.probe;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

public interface NameResolver {

    /** Looks up both address families. The future never fails, and completes within seconds. */
    CompletableFuture<Answer> resolve(String host);

    /**
     * Looks up SRV records. The future completes within seconds, and never with an exception. A failed lookup returns
     * {@link ServiceAnswer.Failed}.
     */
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

    /**
     * The results for both address families.
     *
     * @param isWhole whether the answer is known to be complete. A DNS server may return only a subset of the
     *     addresses.
     */
    record Answer(Result v4, Result v6, boolean isWhole) {

        /** Creates an answer that may be incomplete, as any answer from a DNS server may be. */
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

    /** Splits addresses into usable and refused ones. {@code none} is the error text if none is usable. */
    static Result of(List<IpAddress> addresses, String none) {
        List<IpAddress> good = addresses.stream()
                .filter(address -> refusal(address).isEmpty())
                .distinct()
                .sorted()
                .toList();
        List<String> refused = addresses.stream()
                .distinct()
                .sorted()
                .flatMap(address -> refusal(address).map(why -> address + ": " + why).stream())
                .toList();
        return good.isEmpty() ? new Result.Nothing(none, refused) : new Result.Found(good, refused);
    }

    private static Optional<String> refusal(IpAddress address) {
        if (address.isLinkLocal()) {
            return Optional.of("a link-local address needs an interface, which DNS cannot provide:"
                    + " write the target as :ip \"" + address + "%INTERFACE\"");
        }
        return address.isUnspecified() || address.isMulticast()
                ? Optional.of("this is not a host address")
                : Optional.empty();
    }

    sealed interface Result {

        /** A result with at least one usable address. {@code refused} lists unusable addresses, with reasons. */
        record Found(List<IpAddress> addresses, List<String> refused) implements Result {
            public Found {
                addresses = List.copyOf(addresses);
                refused = List.copyOf(refused);
            }
        }

        /**
         * An authoritative answer that the name does not exist, or has no usable address of this family.
         *
         * @param refused addresses that cannot be used, each with the reason
         */
        record Nothing(String why, List<String> refused) implements Result {
            public Nothing {
                refused = List.copyOf(refused);
            }

            public Nothing(String why) {
                this(why, List.of());
            }
        }

        /** No DNS server gave an answer. */
        record Failed(String why) implements Result {}
    }
}

package io.weir.linux.files;

import java.io.IOException;
import java.util.Optional;

/**
 * The user that runs Weir as a service: the one who has /run/weir, which only root can give. When root runs a command beside such a
 * service, it believes this user, and what it makes in directories of this user must not lock the service out.
 */
final class ServiceUser {

    private ServiceUser() {}

    static boolean is(int user) throws IOException {
        return Entry.of(OwnFiles.RUN)
                .filter(Entry::isDirectory)
                .map(Entry::user)
                .equals(Optional.of(user));
    }
}

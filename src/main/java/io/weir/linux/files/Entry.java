package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.ToIntFunction;

/** What a directory has under a name: the thing itself, not what a link leads to. */
record Entry(Path path, int mode, int user, int group, int names) {

    private static final int TYPE = 0170000;
    private static final int DIRECTORY = 0040000;
    private static final int LINK = 0120000;
    private static final int FILE = 0100000;

    private static final int STICKY = 01000;
    private static final int GROUP_WRITES = 0020;
    private static final int OTHERS_READ = 0004;
    private static final int OTHERS_WRITE = 0002;
    private static final int OTHERS_ENTER = 0001;

    /** Empty if there is nothing. */
    static Optional<Entry> of(Path path) throws IOException {
        try {
            Map<String, Object> found =
                    Files.readAttributes(path, "unix:mode,uid,gid,nlink", LinkOption.NOFOLLOW_LINKS);
            ToIntFunction<String> number = name -> (Integer) Objects.requireNonNull(found.get(name));
            return Optional.of(new Entry(
                    path,
                    number.applyAsInt("mode"),
                    number.applyAsInt("uid"),
                    number.applyAsInt("gid"),
                    number.applyAsInt("nlink")));
        } catch (NoSuchFileException none) {
            return Optional.empty();
        }
    }

    boolean isDirectory() {
        return (mode & TYPE) == DIRECTORY;
    }

    boolean isLink() {
        return (mode & TYPE) == LINK;
    }

    boolean isFile() {
        return (mode & TYPE) == FILE;
    }

    /** Whether users may remove from this directory only what is theirs, as from /tmp. */
    boolean isSticky() {
        return (mode & STICKY) != 0;
    }

    boolean othersRead() {
        return (mode & OTHERS_READ) != 0;
    }

    boolean othersWrite() {
        return (mode & OTHERS_WRITE) != 0;
    }

    /** Whether users may go through this directory who are neither its owner nor in its group. */
    boolean othersEnter() {
        return (mode & OTHERS_ENTER) != 0;
    }

    /** Whether users that are not trusted may write to it. */
    boolean isOpen(Trust trust) {
        return othersWrite() || (mode & GROUP_WRITES) != 0 && !trust.hasGroup(group);
    }

    /** The name of the user that owns it, or the number of a user without a name. */
    String owner() {
        try {
            return Files.getOwner(path, LinkOption.NOFOLLOW_LINKS).getName();
        } catch (IOException gone) {
            return String.valueOf(user);
        }
    }
}

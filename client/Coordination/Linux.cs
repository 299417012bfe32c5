using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;

[assembly: DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]

namespace CasPaxos.Client;

/// <summary>
/// The calls of Linux with which <c>lock</c> runs its command. <c>Process</c> cannot do this: it looks for programs in
/// folders that a shell does not search, lets them ignore SIGPIPE, and knows no process groups.
/// </summary>
internal static class Linux
{
    public const int SigInt = 2;
    public const int SigKill = 9;
    public const int SigTerm = 15;
    public const int SigCont = 18;

    private const int SigPipe = 13;
    private const int SigChild = 17;
    private const int Interrupted = 4; // EINTR
    private const int CloseOnExec = 0x80000; // O_CLOEXEC
    private const int NonBlocking = 0x800; // O_NONBLOCK
    private const int OpaqueBytes = 1024; // More than any C library needs for the settings of posix_spawn.

    /// <summary>The signals that only another process or a terminal sends. .NET uses the first real-time one.</summary>
    public static int[] FindForeignSignals() =>
        [1, SigInt, 3, 10, 12, 14, SigTerm, 16, 24, 25, 26, 27, 28, 29, 30,
            .. Enumerable.Range(FirstRealTimeSignal() + 1, 64 - FirstRealTimeSignal())];

    /// <summary>Returns the environment of this process. Its variables need not be UTF-8.</summary>
    public static List<byte[]> ReadEnvironment() =>
        [.. Encoding.Latin1.GetString(File.ReadAllBytes("/proc/self/environ")).Split('\0')[..^1]
            .Select(Encoding.Latin1.GetBytes)];

    /// <summary>Starts a program of the PATH, with all descriptors that this process has inherited.</summary>
    /// <param name="line">The program and its arguments.</param>
    /// <param name="environment">Its variables, as NAME=VALUE.</param>
    /// <param name="isShielded">True to block the signals that would end or stop it, and SIGCHLD.</param>
    /// <param name="group">Its process group; null for that of this process.</param>
    /// <param name="standard">Replaces its standard input and outputs; null to inherit them.</param>
    /// <returns>The id of the process.</returns>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public static int Spawn(
        string[] line, List<byte[]> environment, bool isShielded, int? group = null, int? standard = null)
    {
        const short SetsGroup = 2, SetsDefaults = 4, SetsMask = 8;
        int[] stopping = [20, 21, 22];
        var (settings, actions) = (new byte[OpaqueBytes], new byte[OpaqueBytes]);
        var (arguments, variables) = (ToNative(line.Select(Encoding.UTF8.GetBytes)), ToNative(environment));
        _ = InitSettings(settings) | InitActions(actions)
            | SetFlags(settings, (short)(SetsDefaults | SetsMask | (group is null ? 0 : SetsGroup)))
            | SetGroup(settings, group ?? 0)
            | SetDefaults(settings, SetOf([SigPipe, SigChild]))
            | SetMask(settings, SetOf(isShielded ? [.. FindForeignSignals(), .. stopping, SigChild] : []));
        for (var number = 0; number <= 2 && standard is { } replacement; number++)
        {
            _ = AddDuplicate(actions, replacement, number);
        }

        var error = Spawn(out var id, arguments[0], actions, settings, arguments, variables);
        _ = DestroySettings(settings) | DestroyActions(actions);
        Array.ForEach([.. arguments, .. variables], Marshal.FreeHGlobal);
        return error == 0 ? id : throw new Win32Exception(error);
    }

    /// <summary>Makes a pipe that no program inherits.</summary>
    public static (int Reader, int Writer) Pipe()
    {
        var ends = new int[2];
        return Pipe(ends, CloseOnExec) == 0 ? (ends[0], ends[1]) : throw new Win32Exception();
    }

    public static void SetInherited(int descriptor, bool isInherited) =>
        _ = Control(descriptor, command: 2, isInherited ? 0 : 1); // F_SETFD, FD_CLOEXEC

    /// <summary>Makes this process the parent of descendants whose parent ends. So none of them can leave it.</summary>
    public static void AdoptOrphans() => _ = SetProperty(option: 36, 1, 0, 0, 0); // PR_SET_CHILD_SUBREAPER

    /// <summary>Returns a descriptor that is readable after a child has ended. SIGCHLD must be blocked.</summary>
    public static int WatchChildren() => OpenSignals(-1, SetOf([SigChild]), CloseOnExec | NonBlocking);

    /// <summary>Writes a few numbers in one piece. They are lost if the reader has ended.</summary>
    public static void Send(int descriptor, params long[] numbers) =>
        Retry(() => Write(descriptor, numbers, numbers.Length * sizeof(long)));

    /// <returns>Null if nothing is left to read.</returns>
    public static long[]? Receive(int descriptor, int count)
    {
        var numbers = new long[count];
        return Retry(() => Read(descriptor, numbers, count * sizeof(long))) > 0 ? numbers : null;
    }

    /// <summary>Waits until one of the descriptors is readable, and returns whether the first one is.</summary>
    public static bool Poll(int[] descriptors, long milliseconds)
    {
        var polled = Array.ConvertAll(descriptors, static one => new Polled(one, Events: 1, Happened: 0)); // POLLIN
        return Poll(polled, polled.Length, (int)Math.Clamp(milliseconds, 0, int.MaxValue)) > 0
            && polled[0].Happened != 0;
    }

    /// <summary>Removes a child that has ended, or any one for the id -1.</summary>
    /// <returns>Its id and status. The id is 0 if it still runs, and -1 if there is no such child.</returns>
    public static (int Id, int Status) Reap(int id, bool waits)
    {
        var status = 0;
        return ((int)Retry(() => Wait(id, out status, options: waits ? 0 : 1)), status); // WNOHANG
    }

    [DllImport("libc", EntryPoint = "kill")]
    public static extern int Kill(int id, int signal);

    [DllImport("libc", EntryPoint = "close")]
    public static extern int Close(int descriptor);

    [DllImport("libc", EntryPoint = "getpgid")]
    public static extern int GroupOf(int id);

    [DllImport("libc", EntryPoint = "setpgid")]
    public static extern int JoinGroup(int id, int group);

    private static nint Retry(Func<nint> call)
    {
        nint result;
        while ((result = call()) < 0 && Marshal.GetLastPInvokeError() == Interrupted)
        {
        }

        return result;
    }

    private static ulong[] SetOf(int[] signals) =>
        [signals.Aggregate(0UL, static (set, signal) => set | (1UL << (signal - 1))), .. new ulong[15]];

    private static nint[] ToNative(IEnumerable<byte[]> texts) =>
    [
        .. texts.Select(static text =>
        {
            var copy = Marshal.AllocHGlobal(text.Length + 1);
            Marshal.Copy((byte[])[.. text, 0], 0, copy, text.Length + 1);
            return copy;
        }),
        0,
    ];

    [DllImport("libc", EntryPoint = "posix_spawnp")]
    private static extern int Spawn(
        out int id, nint program, byte[] actions, byte[] settings, nint[] arguments, nint[] variables);

    [DllImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static extern int InitSettings([In, Out] byte[] settings);

    [DllImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    private static extern int DestroySettings([In, Out] byte[] settings);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static extern int SetFlags([In, Out] byte[] settings, short flags);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setpgroup")]
    private static extern int SetGroup([In, Out] byte[] settings, int group);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    private static extern int SetDefaults([In, Out] byte[] settings, ulong[] signals);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    private static extern int SetMask([In, Out] byte[] settings, ulong[] signals);

    [DllImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    private static extern int InitActions([In, Out] byte[] actions);

    [DllImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    private static extern int DestroyActions([In, Out] byte[] actions);

    [DllImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static extern int AddDuplicate([In, Out] byte[] actions, int descriptor, int number);

    [DllImport("libc", EntryPoint = "__libc_current_sigrtmin")]
    private static extern int FirstRealTimeSignal();

    [DllImport("libc", EntryPoint = "pipe2", SetLastError = true)]
    private static extern int Pipe([Out] int[] ends, int flags);

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(int descriptor, int command, nint argument);

    [DllImport("libc", EntryPoint = "prctl")]
    private static extern int SetProperty(int option, nint value, nint second, nint third, nint fourth);

    [DllImport("libc", EntryPoint = "signalfd")]
    private static extern int OpenSignals(int descriptor, ulong[] signals, int flags);

    [DllImport("libc", EntryPoint = "read", SetLastError = true)]
    private static extern nint Read(int descriptor, [Out] long[] numbers, nint bytes);

    [DllImport("libc", EntryPoint = "write", SetLastError = true)]
    private static extern nint Write(int descriptor, long[] numbers, nint bytes);

    [DllImport("libc", EntryPoint = "poll")]
    private static extern int Poll([In, Out] Polled[] descriptors, nint count, int milliseconds);

    [DllImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    private static extern int Wait(int id, out int status, int options);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Polled(int Descriptor, short Events, short Happened);
}

using System.ComponentModel;
using System.Globalization;

namespace CasPaxos.Client;

/// <summary>Why the command of a lock is over.</summary>
internal enum CommandEnd
{
    /// <summary>It has ended. The number is its exit code, as a shell reports it.</summary>
    Exited,

    /// <summary>The same, but it had descendants that did not end with it.</summary>
    LeftOthers,

    /// <summary>SIGINT went to the whole process group, and has ended it.</summary>
    Interrupted,

    /// <summary>The number is the error of the system.</summary>
    NotStarted,

    /// <summary>The lock was lost, or its holder did not confirm it in time.</summary>
    Expired,
}

/// <summary>
/// A second process of this program, between the holder of a lock and its command. It ends the command and all its
/// descendants if the holder is killed or stopped, which the holder itself cannot do.
/// </summary>
/// <remarks>
/// The command stays in the process group of the holder, so the terminal and job control work as without a lock. The
/// keeper leaves this group, so that SIGKILL for the group spares it. Over a pipe, the holder sends it numbers: a
/// signal, negated, or the <see cref="Environment.TickCount64"/> until which the command may run.
/// </remarks>
internal static class Keeper
{
    /// <summary>The first argument of the process. Two descriptors, the grace and the command follow.</summary>
    public const string Flag = "--keep-command-of-lock";

    private const int NoProgram = 8; // ENOEXEC
    private const int SignalInfoNumbers = 16;

    /// <summary>Filters of the command's output, as in <c>&gt;(tee log)</c>, end a moment after it.</summary>
    private static readonly TimeSpan Straggling = TimeSpan.FromSeconds(0.5);

    public static int Run(string[] arguments)
    {
        var numbers = Array.ConvertAll(arguments[1..4], static one => int.Parse(one, CultureInfo.InvariantCulture));
        var (orders, reports, grace) = (numbers[0], numbers[1], TimeSpan.FromMilliseconds(numbers[2]));
        Linux.SetInherited(orders, false);
        Linux.SetInherited(reports, false);
        Linux.AdoptOrphans();
        var (end, number) = Keep(arguments[4..], orders, grace);
        Linux.Send(reports, (long)end, number);
        return ExitCodes.Applied;
    }

    private static (CommandEnd End, int Number) Keep(string[] line, int orders, TimeSpan grace)
    {
        var (group, deadline) = (Linux.GroupOf(0), Linux.Receive(orders, 1)?[0] ?? 0);
        if (deadline == 0)
        {
            return (CommandEnd.Expired, 0);
        }

        int command;
        try
        {
            command = Start(line);
        }
        catch (Win32Exception failure)
        {
            return (CommandEnd.NotStarted, failure.NativeErrorCode);
        }

        using var observer = new GroupObserver(group);
        _ = Linux.JoinGroup(0, 0);
        var (status, isAlone) = Follow(command, orders, deadline, signal =>
        {
            if (!observer.Claim(signal) || Linux.GroupOf(command) != group)
            {
                _ = Linux.Kill(command, signal);
            }
        });
        observer.Dispose();
        var areOver = status is not null && Descendants.TryOutlast(grace < Straggling ? grace : Straggling);
        Descendants.End(isAlone ? TimeSpan.Zero : grace); // What has killed the holder kills its command too.
        return (status & 0x7F) switch
        {
            null => (CommandEnd.Expired, 0),
            Linux.SigInt when observer.HasSeen(Linux.SigInt) => (CommandEnd.Interrupted, ExitCodes.Interrupted),
            { } signal => (
                areOver ? CommandEnd.Exited : CommandEnd.LeftOthers,
                signal == 0 ? (status!.Value >> 8) & 0xFF : 128 + signal),
        };
    }

    private static int Start(string[] line)
    {
        var environment = Linux.ReadEnvironment();
        try
        {
            return Linux.Spawn(line, environment, isShielded: false);
        }
        catch (Win32Exception failure) when (failure.NativeErrorCode == NoProgram)
        {
            // A shell runs a file without #! as a script.
            return Linux.Spawn(["/bin/sh", "-c", "exec \"$0\" \"$@\"", .. line], environment, isShielded: false);
        }
    }

    /// <returns>The status of the command, or null if it must be ended. And whether the holder is gone.</returns>
    private static (int? Status, bool IsAlone) Follow(int command, int orders, long deadline, Action<int> pass)
    {
        for (var children = Linux.WatchChildren(); ;)
        {
            Linux.Receive(children, SignalInfoNumbers);
            while (Linux.Reap(id: -1, waits: false) is ( > 0 and var id, var status))
            {
                if (id == command)
                {
                    return (status, false);
                }
            }

            if (Linux.Poll([orders, children], deadline - Environment.TickCount64))
            {
                switch (Linux.Receive(orders, 1)?[0])
                {
                    case null:
                        return (null, true);
                    case < 0 and { } signal:
                        pass((int)-signal);
                        break;
                    case { } next:
                        deadline = next;
                        break;
                }
            }
            else if (Environment.TickCount64 >= deadline)
            {
                return (null, false);
            }
        }
    }
}

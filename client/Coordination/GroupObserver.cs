using System.ComponentModel;

namespace CasPaxos.Client;

/// <summary>
/// Tells whether a signal went to the whole process group, as Ctrl-C does. The command then has it already, and many
/// programs take a second one as an order to abort their clean-up. A signal does not show its target. So an idle
/// <c>cat</c> in the group blocks the signals, and Linux shows which of them wait for it.
/// </summary>
internal sealed class GroupObserver : IDisposable
{
    private const string Field = "ShdPnd:";

    private readonly int _group;
    private (int Id, int Input)? _process;
    private ulong _unclaimed;
    private ulong _ever;

    public GroupObserver(int group) => (_group, _process) = (group, Start(group));

    /// <summary>True if the group has got the signal since the last call for it.</summary>
    public bool Claim(int signal)
    {
        if (ReadWaiting() != 0)
        {
            // Nobody can take a waiting signal from another process, so a new one takes over.
            var next = Start(_group);
            Dispose();
            _process = next;
        }

        var (bit, before) = (1UL << (signal - 1), _unclaimed);
        _unclaimed &= ~bit;
        return (before & bit) != 0;
    }

    /// <summary>True if the group has got the signal at any time before this observer was disposed.</summary>
    public bool HasSeen(int signal) => (_ever & (1UL << (signal - 1))) != 0;

    public void Dispose()
    {
        var waiting = ReadWaiting();
        (_unclaimed, _ever) = (_unclaimed | waiting, _ever | waiting);
        if (_process is var (_, input))
        {
            _ = Linux.Close(input); // Its input ends, and so it does.
        }

        _process = null;
    }

    /// <returns>Null if there is no <c>cat</c>. All signals are then passed on.</returns>
    private static (int Id, int Input)? Start(int group)
    {
        var (reader, writer) = Linux.Pipe();
        try
        {
            return (Linux.Spawn(["/bin/cat"], [], isShielded: true, group, standard: reader), writer);
        }
        catch (Win32Exception)
        {
            _ = Linux.Close(writer);
            return null;
        }
        finally
        {
            _ = Linux.Close(reader);
        }
    }

    private ulong ReadWaiting()
    {
        try
        {
            var line = _process is var (id, _)
                ? File.ReadLines($"/proc/{id}/status").FirstOrDefault(
                    static line => line.StartsWith(Field, StringComparison.Ordinal))
                : null;
            return line is null ? 0 : Convert.ToUInt64(line[Field.Length..].Trim(), 16);
        }
        catch (IOException)
        {
            return 0; // Somebody has killed it.
        }
    }
}

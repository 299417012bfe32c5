using System.Runtime.InteropServices;

namespace CasPaxos.Client;

/// <summary>
/// Handles Ctrl-C and SIGTERM. The first signal makes the command report what is known and end. The second ends it at
/// once.
/// </summary>
internal sealed class Interruption : IDisposable
{
    private readonly CancellationTokenSource _source = new();
    private readonly List<PosixSignalRegistration> _registrations;

    public Interruption() => _registrations =
    [
        PosixSignalRegistration.Create(PosixSignal.SIGINT, Take),
        PosixSignalRegistration.Create(PosixSignal.SIGTERM, Take),
        .. OperatingSystem.IsWindows() // Ctrl-Break
            ? [PosixSignalRegistration.Create(PosixSignal.SIGQUIT, Take)]
            : Array.Empty<PosixSignalRegistration>(),
    ];

    public CancellationToken Token => _source.Token;

    /// <summary>True after the first signal.</summary>
    public bool Happened => _source.IsCancellationRequested;

    /// <summary>Leaves further signals to other handlers.</summary>
    public void StopListening() => _registrations.ForEach(static registration => registration.Dispose());

    public void Dispose()
    {
        StopListening();
        _source.Dispose();
    }

    private void Take(PosixSignalContext signal)
    {
        signal.Cancel = !Happened;
        if (!Happened)
        {
            _source.Cancel();
        }
    }
}

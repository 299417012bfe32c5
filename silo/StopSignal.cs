using System.Runtime.InteropServices;

namespace CasPaxos.Silo;

/// <summary>A token that Ctrl-C, SIGTERM and SIGHUP cancel, so that the command can stop in order.</summary>
internal sealed class StopSignal : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _stopped = new();
    private readonly PosixSignalRegistration[] _registrations;

    public StopSignal() => _registrations = Array.ConvertAll(
        (PosixSignal[])
        [
            PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP,
            .. OperatingSystem.IsWindows() ? [PosixSignal.SIGQUIT] : Array.Empty<PosixSignal>(), // Ctrl-Break
        ],
        signal => PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            _stop.Cancel();
            if (OperatingSystem.IsWindows() && signal is PosixSignal.SIGHUP or PosixSignal.SIGTERM)
            {
                _stopped.Task.Wait(); // The console closes, and Windows kills this process when the handler returns.
            }
        }));

    public CancellationToken Token => _stop.Token;

    public void Dispose()
    {
        _stopped.TrySetResult();
        foreach (var registration in _registrations)
        {
            registration.Dispose();
        }

        _stop.Dispose();
    }
}

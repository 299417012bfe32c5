using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client.Tests;

/// <summary>An undo succeeds only if no known silo can still serve the former data.</summary>
public sealed class UndoExitCodeTests
{
    [Theory]
    [InlineData(0, 2, 0, 0)]
    [InlineData(0, 0, 0, 0)] // The application is stopped.
    [InlineData(0, 2, 1, 9)]
    [InlineData(1, 2, 0, 9)]
    public void A_silent_silo_is_a_problem(int unrestored, int confirmed, int silent, int exitCode)
    {
        var silos = new DeactivatedSilos(confirmed, [.. Enumerable.Repeat("127.0.0.1:11111@1", silent)]);

        Assert.Equal(exitCode, UndoCommand.ExitCodeOf(unrestored, silos));
    }
}

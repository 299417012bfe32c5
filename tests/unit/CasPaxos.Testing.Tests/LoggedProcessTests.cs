namespace CasPaxos.Testing.Tests;

public sealed class LoggedProcessTests
{
    [Fact]
    public async Task A_process_has_stopped_when_its_pause_returns()
    {
        await using var scope = new TestScope();
        var process = scope.AddServer(new LoggedProcess(scope.PathOf("sleep.log"), ["sleep", "600"]));
        process.Start();
        for (var round = 0; round < 100; round++)
        {
            await Eventually.ReachedAsync(() => Task.FromResult(ReadState()), state => state.Contains("(sleep) S"));

            process.Pause();

            Assert.Contains("(sleep) T", ReadState());
            process.Resume();
        }

        string ReadState() => File.ReadAllText($"/proc/{process.Id}/stat");
    }
}

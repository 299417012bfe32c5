namespace CasPaxos.Testing;

/// <summary>Gives a program that a test has built the precompiled libraries of <c>./test.sh</c>.</summary>
public static class Precompiler
{
    /// <summary>Does nothing outside of the tests' scripts. If it fails, the programs only start more slowly.</summary>
    /// <param name="folders">The output folders of the programs, which then run only on this system.</param>
    public static async Task ApplyAsync(params IEnumerable<string> folders)
    {
        if (Environment.GetEnvironmentVariable("PRECOMPILE_APPLICATIONS") == "1")
        {
            using var scratch = new TemporaryFolder("caspaxos-precompile-");
            await using var script = new LoggedProcess(
                scratch.PathOf("log"), [Checkout.PathOf("scripts", "precompile.sh"), "--output", .. folders]);
            script.Start();
            await script.WaitForExitAsync(TimeSpan.FromMinutes(30));
        }
    }
}

namespace CasPaxos.Testing;

/// <summary>Finds files of the checkout in which the tests were built, such as scripts and pages.</summary>
public static class Checkout
{
    private static readonly string Folder = FindRoot(AppContext.BaseDirectory);
    private static readonly string? InputsFolder = Environment.GetEnvironmentVariable("CASPAXOS_INPUTS");
    private static readonly HashSet<string> Inputs = [];

    /// <summary>The root folder of the checkout. A suite that asks for it depends on every file.</summary>
    public static string Root => PathOf();

    /// <summary>Returns the full path of a file or folder.</summary>
    /// <param name="parts">The parts of its path, relative to the root.</param>
    public static string PathOf(params string[] parts)
    {
        var path = Path.Combine([Folder, .. parts]);
        NoteInput(Path.GetRelativePath(Folder, path).TrimEnd('/'));
        return path;
    }

    /// <summary>Tells <c>./test.sh --resume</c> that this suite must run again if the file or folder changes.</summary>
    private static void NoteInput(string path)
    {
        lock (Inputs)
        {
            // .NET appends at the length that it saw, so the processes of a suite cannot share one file.
            if (InputsFolder is not null && Inputs.Add(path))
            {
                File.AppendAllLines(Path.Combine(InputsFolder, $"{Environment.ProcessId}"), [path]);
            }
        }
    }

    private static string FindRoot(string folder) =>
        File.Exists(Path.Combine(folder, "CasPaxos.Orleans.sln"))
            ? folder
            : FindRoot(Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("The tests do not run inside a checkout."));
}

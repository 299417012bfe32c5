namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Recognises an <c>emptyDir</c> of Kubernetes, which is deleted with its pod. It has the file system of the machine's
/// disk, so only the origin of its mount shows what it is.
/// </summary>
internal static class PodFolder
{
    private const string Origin = "/kubernetes.io~empty-dir/";

    /// <summary>Returns why a folder is not safe for a store; null if it is no <c>emptyDir</c>, or unknown.</summary>
    public static string? FindProblem(string folder) => IsEmptyDir(Mounts.Resolve(folder), Mounts.ReadPresent())
        ? $"{folder} is in an emptyDir of Kubernetes, which is deleted with its pod. A rollout would lose " +
            "the store. Use a StatefulSet with a persistent volume for each node. If this cluster may lose " +
            $"its data, set {nameof(SqliteAcceptorOptions.AllowAnyFileSystem)}."
        : null;

    /// <param name="folder">A full path without links.</param>
    /// <param name="mounts">
    /// Linux's lines about the mounts. The fourth field is the mounted folder, and the fifth is where it appears.
    /// </param>
    public static bool IsEmptyDir(string folder, IEnumerable<string> mounts)
    {
        var (point, root) = Mounts.Find(folder, mounts);
        return $"{root}/{Mounts.AsFolder(folder)[point.Length..]}".Contains(Origin, StringComparison.Ordinal);
    }
}

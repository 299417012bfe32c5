namespace Orleans.Storage;

/// <summary>Stands in for Orleans' exception for a write with an old ETag.</summary>
internal sealed class InconsistentStateException : Exception;

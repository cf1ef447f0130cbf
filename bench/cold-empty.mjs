// The start-up of the runtime alone. Prints the milliseconds since the process began.
console.log(performance.now());
